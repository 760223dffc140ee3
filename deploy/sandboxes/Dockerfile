FROM debian:13-slim AS base
ENV LANG=C.UTF-8
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        ca-certificates curl git iproute2 jq less passwd procps sudo unzip wget xz-utils \
        build-essential nodejs npm python-is-python3 python3-dev python3-pip python3-venv \
    && rm -rf /var/lib/apt/lists/*
# A sandbox is disposable, so pip may install beside Debian's packages.
RUN useradd --create-home --shell /bin/bash user \
    && echo 'user ALL=(ALL:ALL) NOPASSWD: ALL' >/etc/sudoers.d/user \
    && printf '[global]\nbreak-system-packages = true\nroot-user-action = ignore\n' >/etc/pip.conf
CMD ["bash"]

FROM base AS code-interpreter
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        python3-ipykernel python3-jupyter-client python3-matplotlib python3-pandas \
    && rm -rf /var/lib/apt/lists/*
COPY interpreter /opt/interpreter
# The import fills matplotlib's font cache.
RUN python3 -m compileall -q /opt/interpreter && python3 -c 'import matplotlib.pyplot' \
    && printf '#!/bin/sh\nexec sudo -EH python3 /opt/interpreter/server.py\n' >/usr/local/bin/start-interpreter \
    && chmod 755 /usr/local/bin/start-interpreter
