# SPDX-License-Identifier: Apache-2.0
"""Runs a Python script or a command under Wine, with the Unix descriptors 3 and 4 as its output and error streams.

The drivers append to one file. That is atomic only through an inherited Unix descriptor, but Python does not start with
such a file as its output. A command gets a Windows pipe as its input, because Java hangs on a Unix pipe.
"""
import _winapi
import ctypes
import msvcrt
import os
import runpy
import subprocess
import sys
import threading


def adopt(unix_descriptor):
    handle, access = ctypes.c_void_p(), _winapi.GENERIC_WRITE | _winapi.SYNCHRONIZE
    ctypes.cdll.ntdll.wine_server_fd_to_handle(unix_descriptor, access, 0, ctypes.byref(handle))
    return msvcrt.open_osfhandle(handle.value, 0)


def relay_input(pipe):
    with pipe:
        while data := os.read(0, 4096):
            pipe.write(data)


os.dup2(adopt(3), 1)
os.dup2(adopt(4), 2)
del sys.argv[0]
if sys.argv[0].endswith(".py"):
    runpy.run_path(sys.argv[0], run_name="__main__")
else:
    child = subprocess.Popen(sys.argv, stdin=subprocess.PIPE, stdout=1, stderr=2, bufsize=0)
    threading.Thread(target=relay_input, args=[child.stdin], daemon=True).start()
    os._exit(child.wait())
