# Takes a stream of btrfs over TLS 1.3 to another node, or from it: standard input goes there, or
# what comes goes to standard output. So no byte of it passes through Node. crossing.ts starts it,
# and speaks with it over descriptor 3, a line at a time; descriptor 4 is the connection that came.
#
# What crosses are frames: a type (1 byte), a length (4 bytes, big-endian) and that many bytes.
use strict;
use warnings;
use Fcntl;
use IO::Socket::IP;
use JSON::PP;
use Net::SSLeay;
use POSIX ();
use Socket qw(IPPROTO_TCP SOL_SOCKET SO_KEEPALIVE SO_RCVTIMEO TCP_KEEPCNT TCP_KEEPIDLE TCP_KEEPINTVL TCP_NODELAY);

# Of a frame: bytes of the stream; bytes of a part that zstd has packed; that part's end, with the
# length that it had; a sign of life; the end of the stream, with its length.
use constant { DATA => 1, PACKED => 2, UNPACKED => 3, PING => 4, LAST => 5 };
# Bytes that are read at once.
use constant PIECE => 256 * 1024;
# How it ends: what went wrong stands on standard error, or the other one knows it better.
use constant { FAILED => 1, CUT => 4, SILENT => 5 };

$SIG{PIPE} = 'IGNORE';

sub fail {
    my ($status, $why) = @_;
    syswrite(STDERR, "$why\n");
    POSIX::_exit($status);
}

# Node leaves descriptors non-blocking, and these are read and written by waiting.
sub blocking {
    my ($handle) = @_;
    my $flags = fcntl($handle, F_GETFL, 0) // fail(FAILED, "fcntl: $!");
    fcntl($handle, F_SETFL, $flags & ~O_NONBLOCK) or fail(FAILED, "fcntl: $!");
}

open(my $control, '+<&=', 3) or fail(FAILED, "descriptor 3: $!");
blocking($control);

sub heard {
    my $line = '';
    while ($line !~ /\n\z/) {
        # Who has started this is gone.
        sysread($control, $line, 65536, length $line) or fail(FAILED, 'the peer that started this transfer has exited');
    }
    return $line;
}

sub report {
    my ($line) = @_;
    syswrite($control, "$line\n") or fail(FAILED, 'the peer that started this transfer has exited');
}

my $job = decode_json(heard());
my $other = $job->{other};

# All certificates of a text in PEM.
sub certificates {
    my ($pem) = @_;
    my $bio = Net::SSLeay::BIO_new(Net::SSLeay::BIO_s_mem());
    Net::SSLeay::BIO_write($bio, $pem);
    my @found;
    while (my $certificate = Net::SSLeay::PEM_read_bio_X509($bio)) { push @found, $certificate }
    Net::SSLeay::BIO_free($bio);
    Net::SSLeay::ERR_clear_error(); # the end of the text counts as an error
    return @found;
}

sub why {
    my @said;
    while (my $code = Net::SSLeay::ERR_get_error()) { push @said, Net::SSLeay::ERR_error_string($code) }
    return @said ? join('; ', @said) : $! || 'the connection was closed';
}

sub context {
    my $context = Net::SSLeay::CTX_new_with_method(Net::SSLeay::TLS_method()) or fail(FAILED, why());
    Net::SSLeay::CTX_set_min_proto_version($context, Net::SSLeay::TLS1_3_VERSION());
    my $trusted = Net::SSLeay::CTX_get_cert_store($context);
    Net::SSLeay::X509_STORE_add_cert($trusted, $_) for certificates($job->{ca});
    my ($own) = certificates($job->{cert});
    my $bio = Net::SSLeay::BIO_new(Net::SSLeay::BIO_s_mem());
    Net::SSLeay::BIO_write($bio, $job->{key});
    my $key = Net::SSLeay::PEM_read_bio_PrivateKey($bio);
    ($own && $key && Net::SSLeay::CTX_use_certificate($context, $own) && Net::SSLeay::CTX_use_PrivateKey($context, $key))
        or fail(FAILED, "cannot use the certificate of this node: " . why());
    Net::SSLeay::CTX_set_verify($context,
        Net::SSLeay::VERIFY_PEER() | Net::SSLeay::VERIFY_FAIL_IF_NO_PEER_CERT(), undef);
    return $context;
}

# The other end by its certificate, which TLS has verified: a peer, and the node that is meant.
sub check {
    my ($tls) = @_;
    my $subject = Net::SSLeay::X509_get_subject_name(Net::SSLeay::get_peer_certificate($tls));
    my ($name, $role) = map { Net::SSLeay::X509_NAME_get_text_by_NID($subject, $_) // '' }
        (Net::SSLeay::NID_commonName(), Net::SSLeay::NID_organizationalUnitName());
    s/\0\z// for $name, $role;
    return if $name eq $other && $role eq 'peer';
    fail(FAILED, qq(expected the certificate of node "$other", but received that of "$name" ($role)));
}

my ($socket, $tls);

# So many seconds nothing may come. It ends a call that waits; 0 waits on.
sub patience {
    my ($seconds) = @_;
    my $whole = int $seconds;
    setsockopt($socket, SOL_SOCKET, SO_RCVTIMEO, pack('l!l!', $whole, ($seconds - $whole) * 1e6))
        or fail(FAILED, "setsockopt: $!");
}

sub connected {
    if ($job->{ticket}) {
        $socket = IO::Socket::IP->new(PeerHost => $job->{host}, PeerPort => $job->{port}, Timeout => 3)
            or fail(CUT, "cannot connect to $other ($job->{host}, port $job->{port}): $@");
        $socket->blocking(1);
        $socket->setsockopt(IPPROTO_TCP, TCP_NODELAY, 1);
        # At the end this only waits. Then it is the kernel that finds, within 30 s, that the way to
        # the other node is lost.
        $socket->setsockopt(SOL_SOCKET, SO_KEEPALIVE, 1);
        $socket->setsockopt(IPPROTO_TCP, TCP_KEEPIDLE, 10);
        $socket->setsockopt(IPPROTO_TCP, TCP_KEEPINTVL, 5);
        $socket->setsockopt(IPPROTO_TCP, TCP_KEEPCNT, 4);
        syswrite($socket, "CONNECT $job->{ticket}\n") or fail(CUT, "$!");
    } else {
        open($socket, '+<&=', 4) or fail(FAILED, "descriptor 4: $!");
        blocking($socket);
        syswrite($socket, "OK\n") or fail(CUT, "$!");
    }
    # The other end may have to start its program first.
    patience(10);
    if ($job->{ticket}) {
        my $answer = '';
        while (length($answer) < 3) {
            my $got = sysread($socket, $answer, 3 - length $answer, length $answer);
            fail(CUT, "$other did not accept the connection, possibly because a firewall between the nodes allows only TLS")
                if !$got;
        }
    }
    $tls = Net::SSLeay::new(context());
    Net::SSLeay::set_fd($tls, fileno $socket);
    my $made = $job->{ticket} ? Net::SSLeay::connect($tls) : Net::SSLeay::accept($tls);
    # Unless it is for a certificate, the connection broke off.
    my $is_trusted = Net::SSLeay::get_verify_result($tls) == Net::SSLeay::X509_V_OK();
    fail($is_trusted ? CUT : FAILED, "the TLS handshake with $other failed: " . why()) if $made != 1;
    check($tls);
    patience($job->{idle});
}

sub put {
    my ($type, $bytes) = @_;
    my $frame = pack('CN', $type, length $bytes) . $bytes;
    fail(CUT, "lost the connection to $other: " . why())
        if Net::SSLeay::write($tls, $frame) != length $frame;
}

# Waits until there is something to read, and shows meanwhile that this end is alive.
sub await_input {
    my ($handle) = @_;
    for (;;) {
        vec(my $wanted = '', fileno $handle, 1) = 1;
        return if select($wanted, undef, undef, $job->{idle} / 6) > 0;
        put(PING, '');
    }
}

sub send_plain {
    my ($size) = @_;
    my $sent = 0;
    while ($sent < $size) {
        await_input(*STDIN);
        my $left = $size - $sent;
        my $count = sysread(STDIN, my $bytes, $left < PIECE ? $left : PIECE) // fail(FAILED, "btrfs send: $!");
        last if $count == 0;
        put(DATA, $bytes);
        $sent += $count;
    }
    return ($sent, $sent);
}

# A process feeds zstd with the next part of the stream, and says how much that was.
sub send_packed {
    my ($size, $level) = @_;
    pipe(my $packed, my $into) && pipe(my $counted, my $count) or fail(FAILED, "pipe: $!");
    my $feeder = fork() // fail(FAILED, "fork: $!");
    if ($feeder == 0) {
        open(STDOUT, '>&', $into) or POSIX::_exit(FAILED);
        close $_ for $packed, $into, $counted;
        open(my $zstd, '|-', 'zstd', $level, '-q', '-c') or POSIX::_exit(FAILED);
        my $fed = 0;
        while ($fed < $size) {
            my $left = $size - $fed;
            my $got = sysread(STDIN, my $bytes, $left < PIECE ? $left : PIECE) // POSIX::_exit(FAILED);
            last if $got == 0;
            write_all($zstd, $bytes) or POSIX::_exit(FAILED);
            $fed += $got;
        }
        close $zstd or POSIX::_exit(FAILED);
        syswrite($count, "$fed\n");
        POSIX::_exit(0);
    }
    close $_ for $into, $count;
    my $crossed = 0;
    for (;;) {
        await_input($packed);
        my $got = sysread($packed, my $bytes, PIECE) // fail(FAILED, "zstd: $!");
        last if $got == 0;
        put(PACKED, $bytes);
        $crossed += $got;
    }
    my $fed = readline($counted);
    waitpid($feeder, 0);
    fail(FAILED, 'zstd failed or is not installed on this node') if $? != 0 || !defined $fed;
    chomp $fed;
    put(UNPACKED, $fed);
    return ($fed + 0, $crossed);
}

# Waits for the other end's "close notify". A socket that is closed with something unread in it, such
# as that or the tickets of TLS, takes back what is still on its way.
sub await_end {
    Net::SSLeay::read($tls, 1);
    fail(CUT, "lost the connection to $other at the end of the transfer: " . why())
        if !(Net::SSLeay::get_shutdown($tls) & Net::SSLeay::RECEIVED_SHUTDOWN());
}

my %LEVELS = (packed => '-1', quick => '--fast=1');

# Node is asked before each part how it is to go: "plain", "packed" or "quick", and how many bytes.
sub send_all {
    my $total = 0;
    my ($sent, $crossed);
    report('0 0');
    for (;;) {
        await_input($control);
        my ($way, $size) = heard() =~ /^(plain|packed|quick) (\d+)$/ or fail(FAILED, 'received an unknown command from the peer');
        ($sent, $crossed) = $way eq 'plain' ? send_plain($size) : send_packed($size, $LEVELS{$way});
        $total += $sent;
        last if $sent < $size;
        report("$sent $crossed");
    }
    put(LAST, $total);
    Net::SSLeay::shutdown($tls);
    # The other one ends it when it has all, which takes as long as its disk.
    patience(0);
    await_end();
    report("end $total $crossed");
}

sub write_all {
    my ($handle, $bytes) = @_;
    my $written = 0;
    while ($written < length $bytes) {
        $written += syswrite($handle, $bytes, length($bytes) - $written, $written) // return 0;
    }
    return 1;
}

my $come = '';

# So many bytes of what comes.
sub take {
    my ($size) = @_;
    while (length($come) < $size) {
        $! = 0;
        my $bytes = Net::SSLeay::read($tls, 16384);
        if (!defined $bytes || $bytes eq '') {
            my $silent = $!{EAGAIN} && !(Net::SSLeay::get_shutdown($tls) & Net::SSLeay::RECEIVED_SHUTDOWN());
            fail(SILENT, "$other sent nothing for $job->{idle} s") if $silent;
            fail(CUT, "lost the connection to $other: " . why());
        }
        $come .= $bytes;
    }
    return substr($come, 0, $size, '');
}

sub receive_all {
    my ($total, $zstd) = (0);
    for (;;) {
        my ($type, $length) = unpack('CN', take(5));
        fail(FAILED, "$other sent an oversized frame of $length bytes") if $length > PIECE;
        my $bytes = take($length);
        if ($type == DATA) {
            write_all(*STDOUT, $bytes) or fail(CUT, "btrfs receive: $!");
            $total += $length;
        } elsif ($type == PACKED) {
            if (!$zstd) { open($zstd, '|-', 'zstd', '-d', '-q', '-c') or fail(FAILED, "zstd is not installed on this node: $!") }
            write_all($zstd, $bytes) or fail(CUT, "zstd: $!");
        } elsif ($type == UNPACKED) {
            ($zstd && close $zstd) or fail(CUT, 'zstd could not decompress the received data');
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
connected();
if ($job->{ticket}) { send_all() } else { receive_all() }
POSIX::_exit(0);
