package records

var ProduceCode, ReadCode = produceCode, readCode
