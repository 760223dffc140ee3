# The SQLite shell.
# shellcheck shell=sh disable=SC2034,SC2154 # deploy/images/build sources this file
packages_sqlite="sqlite3 libsqlite3-0 libreadline8 libtinfo6 zlib1g"
layer_sqlite() { mkdir "$1/data"; }
layers_sqlite="common sqlite"
config_sqlite="\"Env\":[\"$path\"],\"Cmd\":[\"sqlite3\"],\"WorkingDir\":\"/data\""
