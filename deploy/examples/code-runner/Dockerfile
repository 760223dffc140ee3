FROM node:22-slim
WORKDIR /app
RUN npm install e2b@2.68.0
COPY server.js .
USER node
CMD ["node", "server.js"]
