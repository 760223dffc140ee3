// SPDX-License-Identifier: Apache-2.0
const PATHS = {
  apps: "M2.5 2.5h4.5v4.5h-4.5zM9 2.5h4.5v4.5h-4.5zM2.5 9h4.5v4.5h-4.5zM9 9h4.5v4.5h-4.5z",
  containers: "M8 1.8l5.5 3v6.4l-5.5 3-5.5-3v-6.4zM2.7 4.9l5.3 2.9 5.3-2.9M8 7.8v6.2",
  nodes: "M2 2.5h12v4.5h-12zM2 9h12v4.5h-12zM4.5 4.75h.1M4.5 11.25h.1",
  events: "M1.5 8h3l2-5 3 10 2-5h3",
  images: "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3",
  volumes: "M3 4c0-2.7 10-2.7 10 0s-10 2.7-10 0v8c0 2.7 10 2.7 10 0v-8M3 8c0 2.7 10 2.7 10 0",
  backups: "M2 3h12v3h-12zM3 6v7.5h10v-7.5M6.5 9h3",
  sandboxes: "M2 2.5h12v11h-12zM5 6l2 2l-2 2M8.5 10h2.5",
  secrets: "M3.5 7h9v6.5h-9zM5.5 7v-2a2.5 2.5 0 0 1 5 0v2",
  sources: "M4.5 2v12M11.5 3v2.5c0 3-7 2-7 5",
  users: "M8 2.5a2.5 2.5 0 1 0 0 5 2.5 2.5 0 0 0 0-5zM3 13.5c0-5 10-5 10 0",
  audit: "M3.5 2h9v12h-9zM6 5.5h4M6 8h4M6 10.5h2",
  manual: "M8 4c-1.5-1.2-4-1.2-6-1v9.5c2-.2 4.5-.2 6 1 1.5-1.2 4-1.2 6-1v-9.5c-2-.2-4.5-.2-6 1v9.5",
  deploy: "M8 10.5v-8M5 5.5l3-3 3 3M2.5 10.5v3h11v-3",
  logs: "M2.5 3.5h11M2.5 6.5h7M2.5 9.5h11M2.5 12.5h5",
  previews: "M1.5 8c3-6 10-6 13 0-3 6-10 6-13 0zM8 6.2a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6z",
  cli: "M2.5 4l4 4-4 4M8.5 12h5",
  menu: "M2 4h12M2 8h12M2 12h12",
  theme: "M8 2a6 6 0 1 0 6 6.8 4.5 4.5 0 0 1-6-6.8z",
  leave: "M6.5 2.5h-4v11h4M6.5 8h7.5M11 5l3 3-3 3",
  search: "M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9zM10.5 10.5l3.5 3.5",
};
export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
