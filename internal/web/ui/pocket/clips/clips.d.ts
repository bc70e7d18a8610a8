declare module "*.mp4" {
  /** The file's URL, relative to the importing script. */
  const path: string;
  export default path;
}
