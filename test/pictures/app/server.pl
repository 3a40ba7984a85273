# A sample web app for the screenshots. It logs each request, and stores each order in its volume.
use strict;
use warnings;
use IO::Socket::INET;

$| = 1;
$SIG{TERM} = sub { exit 0 };

open my $settings, '<', '/srv/settings.conf' or die "settings.conf: $!\n";
while (<$settings>) {
    /^\w+ = \S+$/ or die "settings.conf, line $.: expected NAME = VALUE\n";
}
mkdir "/data/$_" for qw(invoices uploads);

my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 256, ReuseAddr => 1) or die "listen: $!";
print "\e[32mINFO\e[0m Listening on port 8000\n";
while (my $client = $server->accept) {
    my ($method, $path) = split / /, <$client> // next;
    while (<$client>) { last if /^\r?\n$/ }
    if ($path eq '/checkout') {
        open my $orders, '>>', '/data/orders.csv' or die "orders.csv: $!";
        print {$orders} time, "\n";
    }
    my ($level, $status) = $path =~ /\.ico$/ ? ("\e[33mWARN", '404 Not Found') : ("\e[32mINFO", '200 OK');
    print "$level\e[0m $method \e[36m$path\e[0m $status\n";
    print {$client} "HTTP/1.1 $status\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
}
