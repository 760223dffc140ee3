#!/bin/bash
# tests/check/lint.sh [FILE...]: ShellCheck, pyflakes, Biome and Luacheck on scripts, and mypy on the Python outside tests/.
# By default it checks every script, except those that are older than their language's check (lint_exempt, mypy_exempt).
# ShellCheck takes seconds for each script, so it reads only those that tests/check/changed selects.
# --list-shell only prints those, and --without-shell checks only the other languages.
# page.sh runs Biome on cli/dashboard and tests/page.
set -u
option=
case ${1-} in --list-shell | --without-shell) option=$1 && shift ;; esac
files=("$@") shell=() python=() typed=() javascript=() lua=() bad=0
[ $# != 0 ] || mapfile -t files < <(
    find .ci agent cli deploy proto runtime scheduler tests -path deploy/images/out -prune -o -type f -print | grep -vxFf tests/check/lint_exempt
)
for file in "${files[@]}"; do
    case $file in
    cli/dashboard/* | tests/page/*js) ;;
    *.sh) shell+=("$file") ;;
    *.py) python+=("$file") ;;
    *.lua) lua+=("$file") ;;
    *.js | *.mjs | *.ts) javascript+=("$file") ;;
    *)
        [ -x "$file" ] && read -r first <"$file" || continue
        case $first in
        '#!'*python*) python+=("$file") ;;
        '#!'*sh) shell+=("$file") ;;
        esac
        ;;
    esac
done
if [ "$option" = --without-shell ]; then
    shell=()
elif [ $# = 0 ]; then
    selected=$(printf '%s\n' "${shell[@]}" | tests/check/changed tests/check/{lint.sh,lint_exempt}) || exit
    mapfile -t shell < <(printf %s "$selected")
fi
if [ "$option" = --list-shell ]; then
    for file in "${shell[@]}"; do echo "$file"; done
    exit
fi
for file in "${python[@]}"; do [[ $file = tests/* ]] || grep -qxF "$file" tests/check/mypy_exempt || typed+=("$file"); done
echo "${#shell[@]} shell, ${#python[@]} Python (${#typed[@]} with types), ${#javascript[@]} JavaScript, ${#lua[@]} Lua files"

# lint ARRAY COMMAND...
lint() {
    local -n list=$1
    [ ${#list[@]} = 0 ] || "${@:2}" "${list[@]}" || bad=1
}
lint shell shellcheck --external-sources --source-path=SCRIPTDIR --severity=warning
lint python pyflakes3
lint typed mypy --strict --scripts-are-modules --no-error-summary --cache-dir=/dev/null
lint javascript "$(tests/page/install --path)/node_modules/.bin/biome" lint --error-on-warnings --config-path=tests/page
# HAProxy embeds Lua 5.3 or later, and provides `core`.
lint lua luacheck --no-config --std lua53 --read-globals core --no-max-line-length --no-color --quiet
exit $bad
