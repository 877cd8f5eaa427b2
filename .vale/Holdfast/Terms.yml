extends: substitution
message: "Write '%s' instead of '%s'. See docs/reference/glossary.md."
level: error
ignorecase: true
swap:
  folder: directory
  folders: directories
  (?<!certificate )authority: CA
  (?<!certificate )authorities: CAs
  seats?: manager engine
