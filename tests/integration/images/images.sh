#!/bin/bash
# Images in the store, as scripts for Docker ask for them: which there are, what is in them, and away with some.
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: made
services:
  box: {image: busybox, command: [sleep, "100000"], stop_grace_period: 0s}
YAML
expect_code 0 orlop up --wait
make() { # NAME LABEL: an image of today
    expect_code 0 orlop commit --change "LABEL $2" --change "ENV MADE=$1" box "$1"
}
make app/web:1 tier=front && make app/web:2 tier=front && make app/db:1 tier=back

names() { orlop image ls --format '{{.Name}}' "$@" | sort | xargs; }
expect "a label" "app/web:1 app/web:2" "$(names --filter label=tier=front)"
expect "any value of a label" "app/db:1 app/web:1 app/web:2" "$(names --filter label=tier)"
expect "without a label" "busybox:latest" "$(names --filter 'label!=tier')"
expect "a repository" "app/web:1 app/web:2" "$(names --filter reference=app/web)"
expect "patterns" "app/db:1 app/web:2" "$(names --filter 'reference=*/db' --filter 'reference=app/*:2')"
expect "younger than another" "app/db:1 app/web:1 app/web:2" "$(names --filter since=busybox)"
expect "older than another" "busybox:latest" "$(names --filter before=app/web:1)" # made first
expect "as old as that" "busybox:latest" "$(names --filter until=24h)"
expect "all, as scripts say it" "$(orlop image ls -q)" "$(orlop image ls -aq)"
expect_code 2 orlop image ls --filter color=red
expect_match "what there is" "dangling, reference, label" "$out"
expect_code 2 orlop image ls --filter dangling=maybe
expect_code 5 orlop image ls --filter since=nothing

# What templates for Docker ask for; what the image does not say is empty.
show() { orlop image inspect --format "$1" app/db:1; }
expect "a label of it" "back" "$(show '{{index .Config.Labels "tier"}}')"
expect "its names" "[app/db:1] amd64" "$(show '{{.RepoTags}} {{.Architecture}}' | sed 's/arm64/amd64/')"
expect_match "its id" '^sha256:[0-9a-f]{64}$' "$(show '{{.Id}}')"
expect_match "its variables" "MADE=app/db:1" "$(show '{{range .Config.Env}}{{.}} {{end}}')"
expect "several" 2 "$(orlop image inspect -f '{{.Id}}' app/db:1 app/web:1 | sort -u | wc -l)"

# Removed by what a list says: each image once, with all its names.
expect_code 0 orlop image tag app/db:1 app/other:1
# shellcheck disable=SC2046 # several words
expect_code 0 orlop image rm $(orlop image ls -q --filter label=tier=back)
expect "what is left" "app/web:1 app/web:2 busybox:latest" "$(names)"

# Without a name, and not of today.
expect_code 0 orlop image tag busybox app/web:1
expect "what has lost its name" 1 "$(orlop image ls -q --filter dangling=true | wc -l)"
expect_code 0 orlop image prune --force --filter until=24h
expect_code 0 orlop image prune --force --filter label=tier=back
expect "what others do not mean" 1 "$(orlop image ls -q --filter dangling=true | wc -l)"
expect_code 0 orlop image prune --force --filter label=tier=front --filter dangling=true
expect_empty "dangling images" orlop image ls -q --filter dangling=true
expect_code 0 orlop image prune --all --force --filter label=tier=back
expect_match "one with a name and another label" "app/web:2" "$(names)"
expect_code 2 orlop image prune --force --filter reference=x
expect_code 0 orlop image prune --force --unused 30
expect_match "a number without a unit" "30 is 30 seconds" "$out"

# `down --rmi local`: what the file builds, whether it runs, has run, or was built alone.
mkdir built && echo 'services: {web: {build: .}, box: {image: busybox}}' >built/compose.yaml
expect_code 0 orlop image tag app/web:2 built-web
expect_code 0 orlop -f built/compose.yaml down --rmi local
expect_match "what was built" "Image built-web +Removed" "$out"
expect_code 0 orlop -f built/compose.yaml down --rmi local
expect_match "nothing of it" "nothing to remove" "$out"
expect_match "what was not built" "busybox:latest" "$(names)"
expect_code 0 orlop down
