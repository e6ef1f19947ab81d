export { WasmillError } from "@wasmill/client";
export { expectUnchanged } from "./conflict";
export { queryClient, useAction, useApi, useIdentity, type QueryOptions } from "./hooks";
export { parseJSON, stringifyJSON, type Int } from "./json";
export { Loader } from "./loader";
export { errorMessage, hasStatus, isUnreachable, path, request, requestText, send } from "./request";
export type { RequestOptions } from "./request";
export type * from "./types.gen";
