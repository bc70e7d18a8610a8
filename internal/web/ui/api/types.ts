// The API's types by operation ID. "make api-types" generates openapi.d.ts from the server's OpenAPI document.
import type { operations } from "./openapi.d.ts";

export type Operation = keyof operations;

type Json<T> = T extends { content: { "application/json": infer Content } } ? Content : never;
type Success<Responses> = Responses[keyof Responses & (200 | 201 | 202)];

/** The body of a successful response. */
export type Reply<Id extends Operation> = Json<Success<operations[Id]["responses"]>>;

/** The JSON body of a request. */
export type Body<Id extends Operation> = Json<operations[Id]["requestBody"]>;

/** The query parameters of a request. */
export type Query<Id extends Operation> = NonNullable<operations[Id]["parameters"]["query"]>;

/** The value of a per-stream or instance-wide setting that is on. */
export type SettingOf<Id extends Operation> = Reply<Id> extends { value: infer Value } ? NonNullable<Value> : never;
