#!/bin/bash
# tests/check/page.sh [--write]: the dashboard is built, small, true to the types of the protos, and in form; its decisions pass
# their tests. --write mends the form. Types are checked in a copy, so that no node_modules lies in the tree.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/page/needs.sh
tree=$PWD bad=0
wrong() { echo "FAILED: $*" && bad=1; }

# What a browser downloads. It accepts Brotli over HTTPS and from loopback; other clients get gzip.
size=$(cat "$www"/*.br "$www"/*.woff2 | wc -c)
echo "compressed: $size bytes; with gzip: $(cat "$www"/*.gz "$www"/*.woff2 | wc -c)"
# The manual is loaded only when it is opened, and grows with the documentation, so it has its own limit.
manual=$(wc -c <"$www/manual.json.br")
[ $((size - manual)) -le 180000 ] || wrong "the page is larger than 180 kB without the manual"
[ "$manual" -le 150000 ] || wrong "the manual is larger than 150 kB"
! grep -n '"resolved"' cli/dashboard/package-lock.json tests/page/package-lock.json || wrong "a lock file names a registry"
! grep -rnE 'innerHTML|InnerHTML|outerHTML|insertAdjacentHTML' cli/dashboard/src || wrong "text must not become markup"
for folder in cli/dashboard tests/page; do
    (cd $folder && "$tools/.bin/biome" check --error-on-warnings "$@") || wrong "biome in $folder"
done

copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cp -r cli/dashboard/src cli/dashboard/tsconfig.json tests/page/model.test.mjs "$copy" && cd "$copy" || exit 1
ln -s "$www/../node_modules" .
node "$tree/cli/dashboard/tools/types.mjs" "$tree"/proto/schema/{manifest,agent,api,http,metrics,problems,snapshot,snapshot_api,backup,data,history,traffic,sandbox,source,preview,sso,team,variables}.proto >src/link/messages.d.ts || exit 1
"$tools/.bin/tsc" || wrong "tsc"
node_modules/.bin/esbuild model.test.mjs --bundle --platform=node --format=esm --log-level=error --outfile=test.mjs &&
    node test.mjs >said || wrong "tests/page/model.test.mjs: $(cat said)"
exit $bad
