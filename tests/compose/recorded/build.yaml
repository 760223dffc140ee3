build:
  case: 084f8cea
  changes:
    file /built: 644 0:0 1 from the shell more 172.31.0.7 elsewhere 200 300 size=65536 1|
    file /copied: 644 0:0 more
    label: 'yes'
build network=default:
  case: acec4164
  changes:
    network of the host: 'no'
build network=host:
  case: d5576664
  changes:
    network of the host: 'yes'
pull or build:
  case: 4d2aa164
  facts:
    pushed absent always: pulled
    pushed absent build: built
    pushed absent missing: pulled
    pushed absent missing --no-build: pulled
    pushed absent missing --pull never --no-build: fails
    pushed absent never: built
    pushed present always: pulled
    pushed present always --build: built
    pushed present always --pull missing: present
    pushed present build: built
    pushed present build --no-build: present
    pushed present build --pull always: pulled
    pushed present missing: present
    pushed present never: present
    unknown absent missing: built
    unknown present always: present
    up: succeeds
watch=restart:
  case: 6ce88014
  changes:
    env PWD: /
    env SHLVL: '1'
    events main-1: null
    files: ''
    restarts: 'yes'
watch=sync:
  case: b3486d2a
  changes:
    env PWD: /
    env SHLVL: '1'
    events main-1: null
    files: yes.txt
watch=sync+exec:
  case: 289a728d
  changes:
    env PWD: /
    env SHLVL: '1'
    events main-1: null
    files: yes.txt
    hook: 1000 /data 1
watch=sync+restart:
  case: 2c230b75
  changes:
    env PWD: /
    env SHLVL: '1'
    events main-1: null
    files: yes.txt
    restarts: 'yes'
