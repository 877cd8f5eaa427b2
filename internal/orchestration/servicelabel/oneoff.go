package servicelabel

// OneOff marks a job that "ctl service run" has created. Its value is the name of the service whose settings the job has.
const OneOff = prefix + "one-off"
