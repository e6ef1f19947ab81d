package txns

var CoordinatorCode, InitCode = coordinatorCode, initCode
