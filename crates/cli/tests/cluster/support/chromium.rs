//! A headless Chromium, controlled through the DevTools protocol over two pipes.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::Instant;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::WAIT_TIMEOUT;

const PROGRAM: &str = "/usr/bin/chromium";

/// A browser with one page.
pub(crate) struct Chromium {
    child: Child,
    requests: ChildStdin,
    messages: BufReader<ChildStdout>,
    last_id: u64,
    session: Option<String>,
    /// Script errors and violations of the content security policy.
    errors: Vec<String>,
    _profile: TempDir,
}

impl Chromium {
    /// Opens an empty page; `None`, with a notice, if Chromium is not installed.
    pub(crate) fn open() -> Option<Chromium> {
        if !std::path::Path::new(PROGRAM).exists() {
            crate::skip::skip(&format!("{PROGRAM} is not installed (Debian has it in the package chromium)"));
            return None;
        }
        let profile = tempfile::Builder::new().prefix("baton-browser-").tempdir().expect("a folder");
        let mut command = Command::new("/bin/sh");
        // The protocol's pipes are the descriptors 3 and 4.
        command.args(["-c", "exec \"$0\" \"$@\" 3<&0 4>&1 </dev/null >/dev/null 2>&1", PROGRAM]);
        command.args([
            "--headless",
            "--remote-debugging-pipe",
            "--disable-gpu",
            "--disable-quic",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            "--disable-dev-shm-usage",
            "--no-first-run",
            "--no-pings",
            // The browser's own pages would take three quarters of its start.
            "--no-startup-window",
            "--disable-extensions",
            "--disable-component-extensions-with-background-pages",
            "--disable-software-rasterizer",
            "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIReloadButton,InitialWebUI,\
             PreloadTopChromeWebUI,SpareRendererForSitePerProcess",
            // It reaches only the test's own servers.
            "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*",
        ]);
        if rustix::process::geteuid().is_root() {
            command.arg("--no-sandbox");
        }
        command.arg(format!("--user-data-dir={}", profile.path().display()));
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("a browser");
        let requests = child.stdin.take().expect("its input");
        let messages = BufReader::new(child.stdout.take().expect("its output"));
        let (session, errors) = (None, Vec::new());
        let mut browser =
            Chromium { child, requests, messages, last_id: 0, session, errors, _profile: profile };
        let page = browser.call("Target.createTarget", &json!({"url": "about:blank"}));
        let attach = json!({"targetId": page["targetId"], "flatten": true});
        let session = browser.call("Target.attachToTarget", &attach)["sessionId"].clone();
        browser.session = session.as_str().map(str::to_owned);
        for domain in ["Page.enable", "Runtime.enable", "Log.enable", "Network.enable"] {
            browser.call(domain, &json!({}));
        }
        Some(browser)
    }

    /// Calls a method of the protocol.
    pub(crate) fn call(&mut self, method: &str, params: &Value) -> Value {
        self.try_call(method, params).unwrap_or_else(|error| panic!("{method}: {error}"))
    }

    /// The result of a method of the protocol, or its error.
    fn try_call(&mut self, method: &str, params: &Value) -> Result<Value, String> {
        self.last_id += 1;
        let mut request = json!({"id": self.last_id, "method": method, "params": params});
        if let Some(session) = &self.session {
            request["sessionId"] = json!(session);
        }
        write!(self.requests, "{request}\0").expect("the browser listens");
        loop {
            let message = self.receive();
            if message["id"] == self.last_id {
                return match &message["error"] {
                    Value::Null => Ok(message["result"].clone()),
                    error => Err(error.to_string()),
                };
            }
        }
    }

    fn receive(&mut self) -> Value {
        let mut bytes = Vec::new();
        self.messages.read_until(0, &mut bytes).expect("the browser answers");
        bytes.pop();
        let message: Value = serde_json::from_slice(&bytes).expect("the browser has ended");
        match message["method"].as_str() {
            Some("Runtime.exceptionThrown") => self.errors.push(message["params"].to_string()),
            Some("Log.entryAdded") if message["params"]["entry"]["source"] == "security" => {
                self.errors.push(message["params"].to_string());
            }
            _ => {}
        }
        message
    }

    /// No script has failed, and no page has violated its policy.
    #[track_caller]
    pub(crate) fn assert_no_errors(&mut self) {
        self.evaluate("0");
        assert!(self.errors.is_empty(), "{:?}", self.errors);
    }

    /// Sets the width of the window, and the light or dark theme.
    pub(crate) fn emulate(&mut self, width: u32, theme: &str) {
        let size = json!({"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 700});
        self.call("Emulation.setDeviceMetricsOverride", &size);
        let media = json!({"features": [{"name": "prefers-color-scheme", "value": theme}]});
        self.call("Emulation.setEmulatedMedia", &media);
    }

    /// Opens an address, and waits until the page and its script are loaded.
    pub(crate) fn navigate(&mut self, address: &str) {
        // The old page may reload itself meanwhile, and another test may change the network.
        let is_interrupted = |opened: &Value| {
            ["net::ERR_ABORTED", "net::ERR_NETWORK_CHANGED"].iter().any(|text| opened["errorText"] == *text)
        };
        let mut attempts = (0..5).map(|_| self.call("Page.navigate", &json!({"url": address})));
        let opened = attempts
            .find(|opened| !is_interrupted(opened))
            .unwrap_or_else(|| panic!("{address} is always interrupted"));
        assert!(opened["errorText"].is_null(), "{address}: {opened}");
        let there = format!("document.readyState === 'complete' && location.href.startsWith({address:?})");
        self.wait_until(&there);
    }

    /// The value of an expression in the page, which may be a promise.
    pub(crate) fn evaluate(&mut self, expression: &str) -> Value {
        self.try_evaluate(expression).unwrap_or_else(|error| panic!("{expression}: {error}"))
    }

    /// An evaluation fails if another page replaces this one meanwhile.
    fn try_evaluate(&mut self, expression: &str) -> Result<Value, String> {
        let params = json!({"expression": expression, "awaitPromise": true, "returnByValue": true});
        Ok(self.try_call("Runtime.evaluate", &params)?["result"]["value"].clone())
    }

    /// Waits until an expression is true.
    #[track_caller]
    pub(crate) fn wait_until(&mut self, expression: &str) {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        while self.try_evaluate(expression) != Ok(json!(true)) {
            if Instant::now() > deadline {
                let text = self.evaluate("location.href + '\\n' + document.body.innerText");
                let text = text.as_str().unwrap_or("");
                panic!("timed out waiting for {expression} in {text}\n{:?}", self.errors);
            }
            std::thread::park_timeout(std::time::Duration::from_millis(100));
        }
    }

    /// Waits until the page has this text in a visible element.
    #[track_caller]
    pub(crate) fn wait_for_text(&mut self, text: &str) {
        self.wait_until(&format!("document.body.innerText.includes({text:?})"));
    }

    /// Clicks with the mouse on the first visible element that matches and has this text.
    #[track_caller]
    pub(crate) fn click(&mut self, selector: &str, text: &str) {
        let found = format!(
            "(() => {{
               const one = [...document.querySelectorAll({selector:?})].find((one) => one.checkVisibility() && one.textContent.includes({text:?}));
               if (!one) return null;
               one.scrollIntoView({{block: 'center', behavior: 'instant'}});
               const box = one.getBoundingClientRect();
               return [box.x + box.width / 2, box.y + box.height / 2];
             }})()"
        );
        self.wait_until(&format!("document.readyState === 'complete' && {found} !== null"));
        // A live update can move or replace the element under the mouse. A click that misses it is discarded and repeated.
        self.evaluate(&format!(
            "window.isAiming = true;
             document.body.onclick = (event) => {{
               if (!event.target.closest({selector:?})?.textContent.includes({text:?})) return false;
               [window.isAiming, document.body.onclick] = [false, null];
             }}"
        ));
        let deadline = Instant::now() + WAIT_TIMEOUT;
        while self.try_evaluate("window.isAiming") == Ok(json!(true)) {
            assert!(Instant::now() < deadline, "no click reached {selector} with {text:?}");
            self.wait_until(&format!("!window.isAiming || {found} !== null"));
            let Ok(point @ Value::Array(_)) = self.try_evaluate(&format!("window.isAiming && {found}"))
            else {
                continue;
            };
            for kind in ["mousePressed", "mouseReleased"] {
                let at =
                    json!({"type": kind, "x": point[0], "y": point[1], "button": "left", "clickCount": 1});
                self.call("Input.dispatchMouseEvent", &at);
            }
        }
    }

    /// Sets the media type: `print` or `screen`.
    pub(crate) fn emulate_media(&mut self, media: &str) {
        self.call("Emulation.setEmulatedMedia", &json!({"media": media}));
    }

    /// Presses a key: a letter, or `Enter`, `Tab`, `Escape`.
    pub(crate) fn press(&mut self, key: &str) {
        let (text, code) = match key {
            "Enter" => ("\r", 13),
            "Tab" => ("", 9),
            "Escape" => ("", 27),
            " " => (" ", 32),
            letter => (letter, 0),
        };
        let down = json!({"type": "keyDown", "key": key, "text": text, "windowsVirtualKeyCode": code});
        self.call("Input.dispatchKeyEvent", &down);
        let up = json!({"type": "keyUp", "key": key, "windowsVirtualKeyCode": code});
        self.call("Input.dispatchKeyEvent", &up);
    }

    /// Types where the cursor is.
    pub(crate) fn type_text(&mut self, text: &str) {
        self.call("Input.insertText", &json!({"text": text}));
    }
}

impl Drop for Chromium {
    fn drop(&mut self) {
        self.session = None;
        // Chromium ends its own processes. It is killed only if it does not respond.
        let closed = write!(self.requests, "{{\"id\":0,\"method\":\"Browser.close\"}}\0");
        let mut rest = Vec::new();
        if closed.is_err() || self.messages.read_until(0, &mut rest).is_err() {
            let _ = self.child.kill();
        }
        let _ = self.child.wait();
    }
}
