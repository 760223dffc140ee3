#!/bin/bash
# ShellCheck, pyflakes and Biome on every script, except those that are older than this check (lint_exempt).
# page.sh runs Biome on cli/dashboard and tests/page.
set -u
shell=() python=() javascript=() bad=0
while read -r file; do
    case $file in
    cli/dashboard/* | tests/page/*js) ;;
    *.sh) shell+=("$file") ;;
    *.py) python+=("$file") ;;
    *.js | *.mjs | *.ts) javascript+=("$file") ;;
    *)
        [ -x "$file" ] && read -r first <"$file" || continue
        case $first in
        '#!'*python*) python+=("$file") ;;
        '#!'*sh) shell+=("$file") ;;
        esac
        ;;
    esac
done < <(find .ci agent cli deploy proto runtime scheduler tests -path deploy/images/out -prune -o -type f -print | grep -vxFf tests/check/lint_exempt)
echo "${#shell[@]} shell, ${#python[@]} Python, ${#javascript[@]} JavaScript files"
shellcheck --external-sources --source-path=SCRIPTDIR --severity=warning "${shell[@]}" || bad=1
pyflakes3 "${python[@]}" || bad=1
if [ ${#javascript[@]} != 0 ]; then
    "$(tests/page/install --path)/node_modules/.bin/biome" lint --error-on-warnings --config-path=tests/page "${javascript[@]}" || bad=1
fi
exit $bad
