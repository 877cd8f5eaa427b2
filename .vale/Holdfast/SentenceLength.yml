extends: occurrence
message: "This sentence has %s words. Split it, so that each sentence has one fact."
level: error
scope: sentence
max: 45
token: '[\w''’.-]+'
