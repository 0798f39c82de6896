<?php
// SPDX-License-Identifier: Apache-2.0
// Drives Laravel's cache lock over phpredis or Predis. ../driver.py describes the protocol.
require_once 'Illuminate/Cache/autoload.php';

use Illuminate\Cache\RedisStore;
use Illuminate\Contracts\Cache\LockTimeoutException;
use Illuminate\Redis\RedisManager;

[, $library, $password] = $argv;
$ports = array_slice($argv, 3);
$connection = count($ports) === 1
    ? ['host' => '127.0.0.1', 'port' => $ports[0], 'password' => $password ?: null, 'database' => 0]
    : [
        ...array_map(fn ($port) => "tcp://127.0.0.1:$port?timeout=30", $ports),
        'options' => ['replication' => 'sentinel', 'service' => 'mymaster', 'parameters' => ['password' => $password]],
    ];
$store = new RedisStore(new RedisManager(null, substr($library, strlen('laravel-')), ['default' => $connection]));

$locks = [];
while ($line = fgets(STDIN)) {
    [$verb, $holder, $name, $ttl, $wait] = array_pad(explode(' ', trim($line)), 5, null);
    try {
        if ($verb === 'acquire') {
            $lock = $locks[$holder] = $store->lock($name, (int) $ttl);
            $result = $wait ? $lock->block((int) $wait) : $lock->get();
        } else {
            $result = $locks[$holder]->$verb();
        }
        echo $result ? "yes\n" : "no\n";
    } catch (LockTimeoutException) {
        echo "no\n";
    } catch (Exception $error) {
        echo 'error ', json_encode($error->getMessage()), "\n";
    }
}
