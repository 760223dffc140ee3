services:
  high: {image: a, x-orlop: {priority: 1000001}}
  low: {image: a, x-orlop: {priority: -1}}
