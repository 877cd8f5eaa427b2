extends: existence
message: "'%s' describes the project's past or plans. The manual describes today's product."
level: error
ignorecase: true
tokens:
  - tried once
  - (?:was|were) not tried
  - not there yet
