// SPDX-License-Identifier: Apache-2.0
/* The shell scripts of a build. They run as root, with the tools of any Linux image. */
#ifndef ORLOP_RUNTIME_SANDBOX_BUILD_SCRIPTS_H
#define ORLOP_RUNTIME_SANDBOX_BUILD_SCRIPTS_H

/* What E2B's builder adds to an image. Its ready commands use curl, ss and pgrep. */
#define SCRIPT_INSTALL_TOOLS                                                                       \
    "missing=\n"                                                                                   \
    "for pair in bash:bash tar:tar gzip:gzip sudo:sudo curl:curl git:git jq:jq ss:iproute2 "       \
    "pgrep:procps; do\n"                                                                           \
    "    command -v ${pair%:*} >/dev/null || missing=\"$missing ${pair#*:}\"\n"                    \
    "done\n"                                                                                       \
    "[ -n \"$missing\" ] || exit 0\n"                                                              \
    "export DEBIAN_FRONTEND=noninteractive\n"                                                      \
    "if command -v apt-get >/dev/null; then\n"                                                     \
    "    apt-get -qq update && apt-get -qq install --no-install-recommends ca-certificates "       \
    "$missing\n"                                                                                   \
    "elif command -v apk >/dev/null; then\n"                                                       \
    "    apk add --quiet ca-certificates $missing\n"                                               \
    "else\n"                                                                                       \
    "    false\n"                                                                                  \
    "fi || echo \"warning: cannot install these packages:$missing\"\n"                             \
    "command -v bash >/dev/null || { echo 'the image needs bash'; exit 1; }\n"

/* NAME [true: with sudo] */
#define SCRIPT_ADD_USER                                                                            \
    "set -e\n"                                                                                     \
    "if ! cut -d: -f1 /etc/passwd | grep -qxF -- \"$1\"; then\n"                                   \
    "    id=1000\n"                                                                                \
    "    while cut -d: -f3 /etc/passwd /etc/group | grep -qx $id; do id=$((id + 1)); done\n"       \
    "    echo \"$1:x:$id:$id::/home/$1:/bin/bash\" >>/etc/passwd\n"                                \
    "    cut -d: -f1 /etc/group | grep -qxF -- \"$1\" || echo \"$1:x:$id:\" >>/etc/group\n"        \
    "    [ ! -e /etc/shadow ] || echo \"$1:*:19000:0:99999:7:::\" >>/etc/shadow\n"                 \
    "    mkdir -p \"/home/$1\"\n"                                                                  \
    "    [ ! -d /etc/skel ] || cp -R /etc/skel/. \"/home/$1\"\n"                                   \
    "    chown -R $id:$id \"/home/$1\"\n"                                                          \
    "fi\n"                                                                                         \
    "[ \"$2\" = true ] || exit 0\n"                                                                \
    "mkdir -p /etc/sudoers.d\n"                                                                    \
    "echo \"$1 ALL=(ALL:ALL) NOPASSWD: ALL\" >\"/etc/sudoers.d/$(echo \"$1\" | tr . _)\"\n"

/* ARCHIVE SOURCE DESTINATION OWNER MODE BASE. SOURCE is a path in the archive, or else a pattern that begins in BASE. A
 * directory stands for its content. BusyBox's tar does not recognize compression. */
#define SCRIPT_COPY                                                                                \
    "set -e\n"                                                                                     \
    "from=$1.unpacked/$2 to=$3 owner=$4\n"                                                         \
    "case $owner in *:*) ;; *) owner=$owner:$(id -g -- \"$owner\" 2>/dev/null || echo "            \
    "\"$owner\") ;; esac\n"                                                                        \
    "make_directory() {\n"                                                                         \
    "    [ ! -d \"$1\" ] || return 0\n"                                                            \
    "    make_directory \"$(dirname -- \"$1\")\"\n"                                                \
    "    mkdir -- \"$1\" && chown -- \"$owner\" \"$1\"\n"                                          \
    "}\n"                                                                                          \
    "mkdir \"$1.unpacked\"\n"                                                                      \
    "case $(od -An -N2 -tx1 \"$1\") in *'1f 8b') how=-xzf ;; *) how=-xf ;; esac\n"                 \
    "tar $how \"$1\" -C \"$1.unpacked\"\n"                                                         \
    "[ -e \"$from\" ] || [ -L \"$from\" ] || from=$1.unpacked/$6\n"                                \
    "chown -hR -- \"$owner\" \"$from\"\n"                                                          \
    "[ -z \"$5\" ] || [ -L \"$from\" ] || chmod -R -- \"$5\" \"$from\"\n"                          \
    "if [ -d \"$from\" ] && [ ! -L \"$from\" ]; then\n"                                            \
    "    make_directory \"$to\"\n"                                                                 \
    "    for entry in \"$from\"/* \"$from\"/.[!.]* \"$from\"/..?*; do\n"                           \
    "        if [ -e \"$entry\" ] || [ -L \"$entry\" ]; then cp -a --remove-destination -- "       \
    "\"$entry\" \"$to/\"; fi\n"                                                                    \
    "    done\n"                                                                                   \
    "else\n"                                                                                       \
    "    case $to in */) make_directory \"$to\" ;; *) make_directory \"$(dirname -- \"$to\")\" "   \
    ";; esac\n"                                                                                    \
    "    cp -a --remove-destination -- \"$from\" \"$to\"\n"                                        \
    "fi\n"                                                                                         \
    "rm -rf \"$1.unpacked\"\n"

#endif
