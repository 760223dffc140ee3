name: code-runner
services:
  runner:
    build: .
    network_mode: host
    environment:
      E2B_API_URL: ${E2B_API_URL:?see README.md}
      E2B_SANDBOX_URL: ${E2B_SANDBOX_URL:?see README.md}
    secrets: [api_key]
    deploy:
      placement:
        constraints: [node.role == manager]
secrets:
  api_key:
    environment: E2B_API_KEY
