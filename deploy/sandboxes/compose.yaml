# The images for sandbox templates. Build them with `orlop -f compose.yaml build`; see `orlop help sandboxes`.
name: sandbox
services:
  base:
    image: sandbox-base
    build: {context: ., target: base}
  code-interpreter:
    image: sandbox-code-interpreter
    build: {context: ., target: code-interpreter}
