// What the watch page of a conference's room adds, in one request.
export { showTalks } from "../talks/guest.ts";
export { showRooms } from "./switcher.ts";
