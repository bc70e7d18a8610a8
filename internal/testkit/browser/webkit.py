"""Shows one WebKitGTK view that is restricted like Safari on an iPhone.

It answers two WebDriver BiDi commands and one of its own, one JSON object per line on stdin and stdout.
"""
import json
import os
import sys

import gi

gi.require_version("Gtk", "3.0")
gi.require_version("WebKit2", "4.1")
from gi.repository import GLib, Gtk, WebKit2

replies = os.fdopen(os.dup(1), "w")
os.dup2(2, 1)  # WebKit's processes write to stdout too

view = WebKit2.WebView(
    web_context=WebKit2.WebContext.new_ephemeral(),
    website_policies=WebKit2.WebsitePolicies(autoplay=WebKit2.AutoplayPolicy.ALLOW_WITHOUT_SOUND),
)
settings = view.get_settings()
settings.set_enable_write_console_messages_to_stdout(True)
settings.set_hardware_acceleration_policy(WebKit2.HardwareAccelerationPolicy.NEVER)
features = WebKit2.Settings.get_all_features()
for feature in map(features.get, range(features.get_length())):
    if feature.get_identifier() == "ManagedMediaSource":
        settings.set_feature_enabled(feature, True)
view.get_user_content_manager().add_script(
    WebKit2.UserScript(
        ";".join(["delete window.MediaSource", *sys.argv[1:]]),
        WebKit2.UserContentInjectedFrames.ALL_FRAMES,
        WebKit2.UserScriptInjectionTime.START,
    )
)


def reply(result=None, error=None):
    message = {"type": "error", "message": error} if error else {"type": "success", "result": result}
    print(json.dumps(message), file=replies, flush=True)


def loaded(_, event):
    if event == WebKit2.LoadEvent.FINISHED:
        view.disconnect_by_func(loaded)
        reply()


def evaluated(_, task):
    try:
        reply({"result": {"value": view.call_async_javascript_function_finish(task).to_string()}})
    except GLib.Error as e:
        reply(error=e.message)


def command(*_):
    line = sys.stdin.readline()
    if not line:
        Gtk.main_quit()
        return False
    request = json.loads(line)
    method, params = request["method"], request["params"]
    if method == "browsingContext.navigate":
        view.connect("load-changed", loaded)
        view.load_uri(params["url"])
    elif method == "script.evaluate":
        body = f"return String(await ({params['expression']}))"
        view.call_async_javascript_function(body, -1, None, None, None, None, evaluated)
    elif method == "shoal.setHidden":
        view.set_visible(not params["hidden"])
        reply()
    else:
        reply(error=f"{method} is not supported")
    return True


window = Gtk.Window(default_width=390, default_height=500)
window.add(view)
window.show_all()
GLib.io_add_watch(sys.stdin, GLib.PRIORITY_DEFAULT, GLib.IO_IN | GLib.IO_HUP, command)
Gtk.main()
