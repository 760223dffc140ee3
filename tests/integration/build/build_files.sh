#!/bin/bash
# Which files an image has after a build: build_files.txt is what Docker Compose 2.26 makes of the same Dockerfiles, of
# the shape that they have today (bind mounts with relative targets, cache mounts, folders with brackets). Then what a
# change of a file causes, and how files are saved by Windows' editors. No network is needed.
. "$(dirname "$0")/../../lib/node.sh"
command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }
expected=$(realpath "${0%.sh}.txt")

cd "$test_dir" || exit 1
mkdir app && cd app || exit 1
mkdir -p node/node_modules python/__pycache__ go 'next/app/(shop)/[id]' 'next/app/[...all]' next/lib next/public more base
file() { # PATH...: each has its own name in it
    local f
    for f in "$@"; do echo "$f" >"$f"; done
}

# --- an interpreter's application: dependencies first, from files that are only mounted
file node/{package.json,package-lock.json,index.js,.env,node_modules/x}
printf '**/node_modules\n**/.env\nDockerfile*\n**/.dockerignore\n' >node/.dockerignore
cat >node/Dockerfile <<'D'
# syntax=docker/dockerfile:1
ARG RELEASE=latest

FROM busybox:${RELEASE}
ENV NODE_ENV=production
WORKDIR /usr/src/app

RUN --mount=type=bind,source=package.json,target=package.json \
    --mount=type=bind,source=package-lock.json,target=package-lock.json \
    --mount=type=cache,target=/root/.npm \
    mkdir node_modules && cat package.json package-lock.json >node_modules/list && echo x >/root/.npm/x

# Not as root from here on.
USER 1000
COPY . .
EXPOSE 3000
CMD cat index.js
D

# --- another, with a user of its own
file python/{requirements.txt,app.py,debug.log,__pycache__/a.pyc}
printf '**/__pycache__\n**/*.pyc\n**.log\nDockerfile\n.dockerignore\n' >python/.dockerignore
cat >python/Dockerfile <<'D'
FROM busybox as base
WORKDIR /app
ARG UID=10001
RUN echo "someone:x:${UID}:${UID}::/nonexistent:/sbin/nologin" >>/etc/passwd
RUN --mount=type=cache,target=/root/.cache/pip \
    --mount=type=bind,source=requirements.txt,target=requirements.txt \
    cat requirements.txt >/installed
USER someone
COPY . .
CMD cat app.py
D

# --- a compiled one: the whole context is mounted where the step works
file go/{go.mod,go.sum,main.go}
cat >go/dockerfile <<'D'
FROM --platform=$BUILDPLATFORM busybox AS build
WORKDIR /src
RUN --mount=type=cache,target=/go/pkg/mod/ \
    --mount=type=bind,source=go.sum,target=go.sum \
    --mount=type=bind,source=go.mod,target=go.mod \
    cat go.mod go.sum >/go/pkg/mod/list
ARG TARGETARCH
RUN --mount=type=cache,target=/go/pkg/mod/ \
    --mount=type=bind,target=. \
    cat /go/pkg/mod/list main.go >/bin/server && test -n "$TARGETARCH" && chmod 755 /bin/server
FROM busybox AS final
RUN --mount=type=cache,target=/var/cache/apk echo a >/var/cache/apk/a
USER 10001
COPY --from=build /bin/server /bin/
COPY --from=build /src /left/
ENTRYPOINT ["cat", "/bin/server"]
D

# --- folders that are patterns to some, and an ignore file that takes files back from everywhere
file 'next/app/(shop)/[id]/page.tsx' 'next/app/[...all]/route.ts' 'next/app/[x].ts' next/app/{+layout.tsx,layout.js} \
    next/{lib/a.ts,public/logo.svg,package.json,.env}
printf '*\n!**/*.ts\n!**/*.tsx\n!package.json\n! public\n' >next/.dockerignore
cat >next/Dockerfile <<'D'
FROM busybox AS deps
WORKDIR /app
COPY package.json ./
COPY .npmrc* ./
FROM nowhere.invalid/tools AS lint
RUN --mount=source=none,target=none false
FROM busybox AS builder
WORKDIR /app
COPY --from=deps /app/package.json ./package.json
RUN --network=none --mount=target=/written,rw echo x >/written/lib/written.ts
COPY . .
RUN mkdir -p .next/standalone && cp -r app lib .next/standalone
FROM busybox
WORKDIR /app
COPY --from=builder /app/public ./public
COPY --from=builder --chown=1001:1001 /app/.next/standalone ./
COPY app/[[]x].ts one/
COPY app/* flat/
COPY app/(shop)/* shop/
D

# --- what else differs between builders
file more/plain base/of-base
echo x >more/setuid && chmod 4755 more/setuid && touch -d 2020-01-01 more/setuid more/plain
printf 'FROM busybox\nCOPY of-base /\n' >base/Dockerfile
cat >more/Dockerfile <<'D'
FROM base
SHELL ["/bin/sh", "-ec"]
WORKDIR /src/data
WORKDIR /src
COPY setuid plain /copied/
COPY plain /copied/renamed
RUN test "$HOME" = /root
USER nobody
RUN test "$HOME" = /nonexistent
USER 1234
WORKDIR /src/own
RUN echo "HOME is $HOME" >home && stat -c '%n %y' /copied/* >times
CMD echo "$0 $-"; cat /of-base home times
D

cat >compose.yaml <<'Y'
name: files
services:
  node: {build: {context: node, network: none}}
  python: {build: {context: python, network: none}}
  go: {build: {context: go, network: none}}
  next: {build: {context: next, network: none}}
  more: {build: {context: more, network: none, additional_contexts: {base: "service:base"}}}
  base: {build: {context: base, network: none}}
Y
cat >list <<'S'
for d in /usr/src /app /src /go /installed /bin/server /var /left /copied; do
    [ ! -e $d ] || find $d \( -type f -exec stat -c '%n %a %u:%g %s' {} \; \) -o -exec stat -c '%n %a %u:%g' {} \;
done | sort
S

node_start
import busybox
expect_code 0 orlop build
built=$out
for s in node python go next more; do
    echo "== $s"
    orlop run --rm -T --no-deps --entrypoint sh $s <list 2>errors || fail "list of $s: $(cat errors)"
    [ $s = next ] || orlop run --rm -T --no-deps $s 2>errors </dev/null || fail "run of $s: $(cat errors)"
done >found
diff "$expected" found >differences || fail "other files than with Docker: $(cat differences)
$built"

# A file that is only mounted counts for the cache; nothing else does.
expect_code 0 orlop build node
expect_empty "steps that are done again" eval "printf '%s\n' \"\$out\" | awk '/^STEP/ {step = \$0} /^-->/ && !/Using cache/ {print step}'"
echo other >node/package.json
expect_code 0 orlop build node
expect "what is mounted" "other" "$(orlop run --rm -T --no-deps --entrypoint cat node node_modules/list 2>/dev/null </dev/null | head -n 1)"

# A secret as a variable; and what PowerShell writes by ">".
printf 'FROM busybox\r\nRUN --mount=type=secret,id=token,env=TOKEN echo "token $TOKEN" >/seen\r\nCOPY . /c\r\n' | iconv -t UTF-16 >base/Dockerfile
printf '.env\r\n*ocker*\r\n' | iconv -t UTF-16 >base/.dockerignore
file base/.env
cat >secret.yaml <<'Y'
services: {s: {build: {context: base, network: none, secrets: [token]}}}
secrets: {token: {environment: HIDDEN}}
Y
HIDDEN='a b' expect_code 0 orlop -f secret.yaml build
expect "secret, and what is left out" "token a b
of-base" "$(orlop -f secret.yaml run --rm -T s sh -c 'cat /seen; ls -A /c' 2>/dev/null </dev/null)"

# As `docker build` is typed: without a Compose file, which this folder has.
cat >base/other <<'D'
FROM busybox AS of-linux
ARG V
FROM of-$TARGETOS AS part
HEALTHCHECK --start-interval=2s CMD true
RUN --mount=type=secret,id=s cp /run/secrets/s /$V && readlink /proc/self/ns/net >/network
RUN --network=none test "$(readlink /proc/self/ns/net)" != "$(cat /network)"
COPY --parents --exclude=**/b packages/*/package.json /
COPY <<E /${V%n}/
"$V" ${V#se}
E
FROM nowhere.invalid/tools
RUN false
D
mkdir -p base/packages/{a,b} && file base/packages/{a,b}/{package.json,index.js}
expect_code 0 orlop build -t typed:1 -t typed:2 -f base/other --target part --platform "linux/$(dpkg --print-architecture)" \
    --secret id=s,src=base/of-base --label l=m --build-arg V=seven --network none base
cat >typed.yaml <<'Y'
services: {s: {image: "typed:2", command: ["sh", "-c", "cat /seven /seve/E; find /packages -type f"]}}
Y
expect "a folder's image" 'base/of-base
"seven" ven
/packages/a/package.json' "$(orlop -f typed.yaml run --rm -T s 2>/dev/null </dev/null)"
expect "its label" m "$(orlop image inspect -f '{{index .Config.Labels "l"}}' typed:1)"
expect_match "its health check" '"StartInterval": *2000000000' "$(orlop image inspect typed:1)"
refused() { # CODE PATTERN OPTION...
    expect_code "$1" orlop image build -t typed:3 --rm "${@:3}" base
    expect_match "${*:3}" "$2" "$out"
}
refused 3 '^orlop: "Typed" is not a valid image name' -t Typed
refused 2 "default, host or none" --network bridged
refused 2 "expected NAME:ADDRESS" --add-host nobody
refused 2 "cannot build an image for" --platform linux/s390x
refused 2 "the variable NOT_SET is not set" --secret type=env,id=s,src=NOT_SET
refused 1 "target stage 'none' not found" --target none
refused 1 '"/.env" is not in the context, or is excluded by .dockerignore' --network none -f - <<<$'FROM scratch\nCOPY .env /'
refused 1 ":2:1: .env is not in the context" -f - <<<$'FROM busybox\nRUN --mount=source=.env,target=e true'

# A cache of another owner or mode is another cache. Paths may have commas. A piped secret is on no disk, even while a step runs.
mkdir -p a,b/more && echo plain >a,b/s && openssl genrsa -traditional -out a,b/key 2048 2>/dev/null || fail "a key"
cat >a,b/Dockerfile <<'D'
FROM busybox
RUN --mount=type=cache,target=/c touch /c/of-root
USER 1000
RUN --mount=type=cache,target=/c,uid=1000 --mount=type=cache,target=/m,mode=0777 test ! -e /c/of-root && touch /c/x /m/x
RUN --mount=type=cache,target=/c,uid=1000,gid=0 --mount=from=more,target=/more --mount=type=secret,id=s,uid=1000 \
    --mount=type=secret,id=in,uid=1000,target=/in --mount=type=secret,id=sub,env=SUB \
    test -e /c/x && echo "has $(cat /run/secrets/s) $(wc -c </in) $(stat -c %u:%a /in) $(stat -fc %T /in) ${#SUB}" >/c/facts && \
    cat /c/facts && mkfifo /c/go && read -t 60 _ <>/c/go
D
(cd a,b && printf 'a\0piped-%s' $$ | orlop build -t commas --network none --build-context more=more --secret id=s,src=s \
    --secret id=in,src=/dev/stdin --secret id=sub,src=<(printf piped-%s $$) .) >commas.log 2>&1 &
builder=$! secret=piped-$$
until go=$(find "$ORLOP_STATE_DIR/build/tmp" -name go -type p 2>/dev/null) && [ "$go" ] || ! kill -0 $builder 2>/dev/null; do sleep 0.1; done
found=$(grep -rlsF -D skip "$secret" "$ORLOP_STATE_DIR/build" "$ORLOP_RUN_DIR/build")
[ -z "$go" ] || echo >"$go"
wait $builder || fail "commas and pipes: $(tail -n 3 commas.log)"
expect "where a piped secret lies" "" "$found"
expect "its secrets" "has plain $((${#secret} + 2)) 1000:400 tmpfs ${#secret}" "$(grep ^has commas.log)"
refused 2 "standard input is already used for the Dockerfile" --secret id=s,src=/dev/stdin -f - <<<"FROM busybox"
cat >a,b/compose.yaml <<Y
services:
  one: &s
    build: {network: none, no_cache: true, ssh: ["k=key"], secrets: [s],
      dockerfile_inline: "FROM busybox\\nRUN --mount=type=ssh,id=k,required --mount=type=secret,id=s grep piped /run/secrets/s"}
  two: *s
secrets: {s: {file: /dev/stdin}}
Y
expect_code 0 orlop -p commas -f a,b/compose.yaml build < <(echo piped)

# An argument from the environment is there for each service.
cat >two.yaml <<'Y'
services:
  one: &s {build: {context: base, network: none, dockerfile_inline: "FROM busybox\nARG V\nLABEL v=$$V\n"}}
  two: *s
Y
V=7 expect_code 0 orlop -p two -f two.yaml build --build-arg V
expect "the argument" "7 7" "$(orlop image inspect -f '{{.Config.Labels.v}}' two-one two-two | xargs)"

expect_code 2 orlop build ./base
expect_match "without a name" "orlop build -t NAME ./base" "$out"
expect_code 0 orlop build base
expect_match "a service's name, and a folder's" "base is a service of the Compose file; use './base' for the directory" "$out"
