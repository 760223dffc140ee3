// SPDX-License-Identifier: Apache-2.0
// Connects xterm to a command in a container. Loaded when the first terminal opens.
import "./sheet";
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import type { Status } from "../model/status";

function screenIn(box: HTMLElement) {
  const { fontFamily, color, backgroundColor } = getComputedStyle(box);
  const screen = new Terminal({
    fontFamily,
    fontSize: 13,
    lineHeight: 1.2,
    scrollback: 5000,
    screenReaderMode: true,
    minimumContrastRatio: 4.5,
    theme: { foreground: color, background: backgroundColor },
    linkHandler: { activate() {} }, // what a container prints leads nowhere
  });
  const fit = new FitAddon();
  screen.loadAddon(fit);
  screen.open(box);
  fit.fit();
  // Tab is the program's; Shift+Tab is the keyboard's way out.
  screen.attachCustomKeyEventHandler((event) => !(event.key === "Tab" && event.shiftKey));
  const sizes = new ResizeObserver(() => fit.fit());
  sizes.observe(box);
  return { screen, sizes };
}

/** SOCKET is new. Returns what ends it. */
export function openShell(
  box: HTMLElement,
  socket: WebSocket,
  task: string,
  argv: string[],
  say: (state: Status) => void,
) {
  const { screen, sizes } = screenIn(box);
  const send = (data: string | Uint8Array<ArrayBuffer>) => socket.readyState === WebSocket.OPEN && socket.send(data);
  let end: Status = { tone: "bad", word: "connection lost" };
  socket.binaryType = "arraybuffer";
  socket.onopen = () => {
    const { rows, cols } = screen;
    send(JSON.stringify({ task, argv, env: ["TERM=xterm-256color"], tty: true, stdin_open: true, rows, cols }));
    screen.focus();
  };
  socket.onmessage = ({ data }) => {
    if (typeof data !== "string") return screen.write(new Uint8Array(data, 1));
    const { started, exit, error } = JSON.parse(data);
    if (error) end = { tone: "bad", word: error.message };
    else if (exit) end = { tone: exit.code ? "warn" : "idle", word: `${argv[0]} exited with code ${exit.code}` };
    else if (started) say({ tone: "good", word: "connected" });
  };
  socket.onclose = () => say(end);
  screen.onData((text) => send(new TextEncoder().encode(text)));
  screen.onBinary((text) => send(Uint8Array.from(text, (byte) => byte.charCodeAt(0))));
  screen.onResize(({ rows, cols }) => send(JSON.stringify({ window: { rows, cols } })));
  return () => {
    socket.onclose = socket.onmessage = null;
    socket.close();
    sizes.disconnect();
    screen.dispose();
  };
}
