package servicelabel

// OneOff marks a job that "ctl service run" has created. Its value is the name of the service whose settings the job has.
const OneOff = prefix + "one-off"

// OneOffShares marks such a job if its user lets it share writable volumes with the service.
const OneOffShares = OneOff + ".share-volumes"
