export { Client, type ClientOptions, type Topic, type TopicOptions } from "./client.js";
export { Consumer, type ConsumerOptions } from "./consumer.js";
export { PartlyFailed, RecordRejected, TransactionAborted, WasmillError } from "./errors.js";
export type { GroupOptions } from "./group.js";
export type { Outcome } from "./produce.js";
export { Producer, type ProducerOptions } from "./producer.js";
export type { Delivery, Queue, QueueInfo, QueueOptions, ReceiveOptions } from "./queue.js";
export type { ConsumedRecord, Place, RecordOptions, Value } from "./records.js";
export { TransactionalProducer, type Transaction } from "./transaction.js";
