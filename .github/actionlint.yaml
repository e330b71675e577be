self-hosted-runner:
  labels: [messaging]
paths:
  .github/workflows/*.yml:
    ignore:
      - SC2016 # backticks in single quotes are Markdown, not commands
