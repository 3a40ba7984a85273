# The data channel of a volume transfer. It carries a btrfs stream between two nodes over TLS 1.3,
# so that no byte of it passes through Node.js. The sender reads the stream from stdin, and the
# receiver writes it to stdout. crossing.ts starts this program and exchanges lines with it over
# descriptor 3. On the receiver, descriptor 4 is the accepted connection.
#
# The connection carries frames: a type (1 byte), a length (4 bytes, big-endian) and that many
# bytes.
use strict;
use warnings;
use Fcntl;
use IO::Socket::IP;
use JSON::PP;
use Net::SSLeay;
use POSIX ();
use Socket qw(IPPROTO_TCP SOL_SOCKET SO_KEEPALIVE SO_RCVTIMEO TCP_KEEPCNT TCP_KEEPIDLE TCP_KEEPINTVL TCP_NODELAY);

# Frame types: bytes of the stream; bytes of a chunk that zstd has compressed; the end of that
# chunk, with its uncompressed length; a ping; the end of the stream, with its length.
use constant { DATA => 1, COMPRESSED => 2, CHUNK_END => 3, PING => 4, LAST => 5 };
# The size of one read, and the maximum payload of a frame.
use constant MAX_READ_BYTES => 256 * 1024;
# Exit statuses. The message is on stderr. After an interruption, the other node may know the cause.
use constant { FAILED => 1, INTERRUPTED => 4, TIMED_OUT => 5 };

$SIG{PIPE} = 'IGNORE';

sub fail {
    my ($status, $message) = @_;
    syswrite(STDERR, "$message\n");
    POSIX::_exit($status);
}

# Node.js passes non-blocking descriptors, but this program uses blocking I/O.
sub set_blocking {
    my ($handle) = @_;
    my $flags = fcntl($handle, F_GETFL, 0) // fail(FAILED, "fcntl: $!");
    fcntl($handle, F_SETFL, $flags & ~O_NONBLOCK) or fail(FAILED, "fcntl: $!");
}

open(my $control, '+<&=', 3) or fail(FAILED, "descriptor 3: $!");
set_blocking($control);

sub read_control_line {
    my $line = '';
    while ($line !~ /\n\z/) {
        # End of file means that the peer has exited.
        sysread($control, $line, 65536, length $line) or fail(FAILED, 'the peer that started this transfer has exited');
    }
    return $line;
}

sub report {
    my ($line) = @_;
    syswrite($control, "$line\n") or fail(FAILED, 'the peer that started this transfer has exited');
}

my $job = decode_json(read_control_line());
my $other = $job->{other};

# Returns all certificates in a PEM text.
sub certificates {
    my ($pem) = @_;
    my $bio = Net::SSLeay::BIO_new(Net::SSLeay::BIO_s_mem());
    Net::SSLeay::BIO_write($bio, $pem);
    my @found;
    while (my $certificate = Net::SSLeay::PEM_read_bio_X509($bio)) { push @found, $certificate }
    Net::SSLeay::BIO_free($bio);
    Net::SSLeay::ERR_clear_error(); # OpenSSL reports the end of the text as an error
    return @found;
}

sub tls_error {
    my @errors;
    while (my $code = Net::SSLeay::ERR_get_error()) { push @errors, Net::SSLeay::ERR_error_string($code) }
    return @errors ? join('; ', @errors) : $! || 'the connection was closed';
}

sub context {
    my $context = Net::SSLeay::CTX_new_with_method(Net::SSLeay::TLS_method()) or fail(FAILED, tls_error());
    Net::SSLeay::CTX_set_min_proto_version($context, Net::SSLeay::TLS1_3_VERSION());
    my $trusted = Net::SSLeay::CTX_get_cert_store($context);
    Net::SSLeay::X509_STORE_add_cert($trusted, $_) for certificates($job->{ca});
    my ($own) = certificates($job->{cert});
    my $bio = Net::SSLeay::BIO_new(Net::SSLeay::BIO_s_mem());
    Net::SSLeay::BIO_write($bio, $job->{key});
    my $key = Net::SSLeay::PEM_read_bio_PrivateKey($bio);
    ($own && $key && Net::SSLeay::CTX_use_certificate($context, $own) && Net::SSLeay::CTX_use_PrivateKey($context, $key))
        or fail(FAILED, "cannot use the certificate of this node: " . tls_error());
    Net::SSLeay::CTX_set_verify($context,
        Net::SSLeay::VERIFY_PEER() | Net::SSLeay::VERIFY_FAIL_IF_NO_PEER_CERT(), undef);
    return $context;
}

# Checks that the certificate, which TLS has verified, has the role peer and the expected node name.
sub check_certificate {
    my ($tls) = @_;
    my $subject = Net::SSLeay::X509_get_subject_name(Net::SSLeay::get_peer_certificate($tls));
    my ($name, $role) = map { Net::SSLeay::X509_NAME_get_text_by_NID($subject, $_) // '' }
        (Net::SSLeay::NID_commonName(), Net::SSLeay::NID_organizationalUnitName());
    s/\0\z// for $name, $role;
    return if $name eq $other && $role eq 'peer';
    fail(FAILED, qq(expected the certificate of node "$other", but received that of "$name" ($role)));
}

my ($socket, $tls);

# Makes a read from the socket fail after this many seconds without data. 0 disables the timeout.
sub set_read_timeout {
    my ($seconds) = @_;
    my $full_seconds = int $seconds;
    setsockopt($socket, SOL_SOCKET, SO_RCVTIMEO, pack('l!l!', $full_seconds, ($seconds - $full_seconds) * 1e6))
        or fail(FAILED, "setsockopt: $!");
}

sub open_channel {
    if ($job->{ticket}) {
        $socket = IO::Socket::IP->new(PeerHost => $job->{host}, PeerPort => $job->{port}, Timeout => 3)
            or fail(INTERRUPTED, "cannot connect to $other ($job->{host}, port $job->{port}): $@");
        $socket->blocking(1);
        $socket->setsockopt(IPPROTO_TCP, TCP_NODELAY, 1);
        # At the end of a transfer, the sender waits without a read timeout. TCP keepalive then
        # detects a lost connection within 30 s.
        $socket->setsockopt(SOL_SOCKET, SO_KEEPALIVE, 1);
        $socket->setsockopt(IPPROTO_TCP, TCP_KEEPIDLE, 10);
        $socket->setsockopt(IPPROTO_TCP, TCP_KEEPINTVL, 5);
        $socket->setsockopt(IPPROTO_TCP, TCP_KEEPCNT, 4);
        syswrite($socket, "CONNECT $job->{ticket}\n") or fail(INTERRUPTED, "$!");
    } else {
        open($socket, '+<&=', 4) or fail(FAILED, "descriptor 4: $!");
        set_blocking($socket);
        syswrite($socket, "OK\n") or fail(INTERRUPTED, "$!");
    }
    # The other end may have to start its program first.
    set_read_timeout(10);
    if ($job->{ticket}) {
        my $response = '';
        while (length($response) < 3) {
            my $got = sysread($socket, $response, 3 - length $response, length $response);
            fail(INTERRUPTED, "$other did not accept the connection, possibly because a firewall between the nodes allows only TLS")
                if !$got;
        }
    }
    $tls = Net::SSLeay::new(context());
    Net::SSLeay::set_fd($tls, fileno $socket);
    my $result = $job->{ticket} ? Net::SSLeay::connect($tls) : Net::SSLeay::accept($tls);
    # A failed handshake is treated as an interruption, unless a certificate was rejected.
    my $is_trusted = Net::SSLeay::get_verify_result($tls) == Net::SSLeay::X509_V_OK();
    fail($is_trusted ? INTERRUPTED : FAILED, "the TLS handshake with $other failed: " . tls_error()) if $result != 1;
    check_certificate($tls);
    set_read_timeout($job->{idle});
}

sub write_frame {
    my ($type, $bytes) = @_;
    my $frame = pack('CN', $type, length $bytes) . $bytes;
    fail(INTERRUPTED, "lost the connection to $other: " . tls_error())
        if Net::SSLeay::write($tls, $frame) != length $frame;
}

# Waits until the handle is readable, and sends pings in the meantime.
sub await_input {
    my ($handle) = @_;
    for (;;) {
        vec(my $readable = '', fileno $handle, 1) = 1;
        return if select($readable, undef, undef, $job->{idle} / 6) > 0;
        write_frame(PING, '');
    }
}

sub send_plain {
    my ($size) = @_;
    my $sent = 0;
    while ($sent < $size) {
        await_input(*STDIN);
        my $remaining = $size - $sent;
        my $count = sysread(STDIN, my $bytes, $remaining < MAX_READ_BYTES ? $remaining : MAX_READ_BYTES) // fail(FAILED, "btrfs send: $!");
        last if $count == 0;
        write_frame(DATA, $bytes);
        $sent += $count;
    }
    return ($sent, $sent);
}

# Sends one compressed chunk. A child process feeds it to zstd and reports its uncompressed length.
sub send_compressed {
    my ($size, $level) = @_;
    pipe(my $compressed, my $into) && pipe(my $counted, my $count) or fail(FAILED, "pipe: $!");
    my $feeder = fork() // fail(FAILED, "fork: $!");
    if ($feeder == 0) {
        open(STDOUT, '>&', $into) or POSIX::_exit(FAILED);
        close $_ for $compressed, $into, $counted;
        open(my $zstd, '|-', 'zstd', $level, '-q', '-c') or POSIX::_exit(FAILED);
        my $fed = 0;
        while ($fed < $size) {
            my $remaining = $size - $fed;
            my $got = sysread(STDIN, my $bytes, $remaining < MAX_READ_BYTES ? $remaining : MAX_READ_BYTES) // POSIX::_exit(FAILED);
            last if $got == 0;
            write_all($zstd, $bytes) or POSIX::_exit(FAILED);
            $fed += $got;
        }
        close $zstd or POSIX::_exit(FAILED);
        syswrite($count, "$fed\n");
        POSIX::_exit(0);
    }
    close $_ for $into, $count;
    my $wire_bytes = 0;
    for (;;) {
        await_input($compressed);
        my $got = sysread($compressed, my $bytes, MAX_READ_BYTES) // fail(FAILED, "zstd: $!");
        last if $got == 0;
        write_frame(COMPRESSED, $bytes);
        $wire_bytes += $got;
    }
    my $fed = readline($counted);
    waitpid($feeder, 0);
    fail(FAILED, 'zstd failed or is not installed on this node') if $? != 0 || !defined $fed;
    chomp $fed;
    write_frame(CHUNK_END, $fed);
    return ($fed + 0, $wire_bytes);
}

# Waits for the other end's "close notify". Closing a socket with unread data, such as that alert or
# TLS session tickets, resets the connection and discards the data that is still in flight.
sub await_end {
    Net::SSLeay::read($tls, 1);
    fail(INTERRUPTED, "lost the connection to $other at the end of the transfer: " . tls_error())
        if !(Net::SSLeay::get_shutdown($tls) & Net::SSLeay::RECEIVED_SHUTDOWN());
}

my %LEVELS = (packed => '-1', quick => '--fast=1');

# Before each chunk, the peer chooses its mode ("plain", "packed" or "quick") and its size in bytes.
sub send_all {
    my $total = 0;
    my ($sent, $wire_bytes);
    report('0 0');
    for (;;) {
        await_input($control);
        my ($mode, $size) = read_control_line() =~ /^(plain|packed|quick) (\d+)$/ or fail(FAILED, 'received an unknown command from the peer');
        ($sent, $wire_bytes) = $mode eq 'plain' ? send_plain($size) : send_compressed($size, $LEVELS{$mode});
        $total += $sent;
        last if $sent < $size;
        report("$sent $wire_bytes");
    }
    write_frame(LAST, $total);
    Net::SSLeay::shutdown($tls);
    # The receiver closes the connection once it has written everything, which a slow disk delays.
    set_read_timeout(0);
    await_end();
    report("end $total $wire_bytes");
}

sub write_all {
    my ($handle, $bytes) = @_;
    my $written = 0;
    while ($written < length $bytes) {
        $written += syswrite($handle, $bytes, length($bytes) - $written, $written) // return 0;
    }
    return 1;
}

my $received = '';

# Reads exactly $size bytes from the connection.
sub read_bytes {
    my ($size) = @_;
    while (length($received) < $size) {
        $! = 0;
        my $bytes = Net::SSLeay::read($tls, 16384);
        if (!defined $bytes || $bytes eq '') {
            my $timed_out = $!{EAGAIN} && !(Net::SSLeay::get_shutdown($tls) & Net::SSLeay::RECEIVED_SHUTDOWN());
            fail(TIMED_OUT, "$other sent nothing for $job->{idle} s") if $timed_out;
            fail(INTERRUPTED, "lost the connection to $other: " . tls_error());
        }
        $received .= $bytes;
    }
    return substr($received, 0, $size, '');
}

sub receive_all {
    my ($total, $zstd) = (0);
    for (;;) {
        my ($type, $length) = unpack('CN', read_bytes(5));
        fail(FAILED, "$other sent an oversized frame of $length bytes") if $length > MAX_READ_BYTES;
        my $bytes = read_bytes($length);
        if ($type == DATA) {
            write_all(*STDOUT, $bytes) or fail(INTERRUPTED, "btrfs receive: $!");
            $total += $length;
        } elsif ($type == COMPRESSED) {
            if (!$zstd) { open($zstd, '|-', 'zstd', '-d', '-q', '-c') or fail(FAILED, "zstd is not installed on this node: $!") }
            write_all($zstd, $bytes) or fail(INTERRUPTED, "zstd: $!");
        } elsif ($type == CHUNK_END) {
            ($zstd && close $zstd) or fail(INTERRUPTED, 'zstd could not decompress the received data');
            undef $zstd;
            $total += $bytes;
        } elsif ($type == LAST) {
            fail(FAILED, "received $total of $bytes bytes") if $bytes != $total;
            last;
        } elsif ($type != PING) {
            fail(FAILED, "$other sent a frame of unknown type $type");
        }
    }
    await_end();
    Net::SSLeay::shutdown($tls);
    report("end $total");
}

Net::SSLeay::initialize();
open_channel();
if ($job->{ticket}) { send_all() } else { receive_all() }
POSIX::_exit(0);
