extends: substitution
message: "Write '%s' instead of '%s'."
level: error
ignorecase: true
swap:
  for ever: forever
  go on: continue
  goes on: continues
  went on: continued
  runs? on meanwhile: keep running
  stands still: hangs or is paused
  who has no: anyone without
  only so: only in this way
  can only not: merely cannot
  CA from outside: external CA
