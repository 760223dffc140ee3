services:
  a: {image: x, x-orlop: {snapshot: {keep: 7d}}}
  b: {image: x, x-orlop: {snapshot: {schedule: often}}}
  c: {image: x, x-orlop: {snapshot: {schedule: "@daily", keep: 0}}}
  d: {image: x, x-orlop: {snapshot: {schedule: "@daily", keep: a week}}}
  e: {image: x, x-orlop: {snapshot: {schedule: "@daily", keep: 5000}}}
  f: {image: x, x-orlop: {snapshot: {before: []}}}
