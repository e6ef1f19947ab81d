package remote

// ServiceBackup carries one step of a backup session, as JSON. See package backup.
const ServiceBackup uint8 = 48
