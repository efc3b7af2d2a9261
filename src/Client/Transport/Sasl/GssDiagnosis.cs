using System.Runtime.InteropServices;
using System.Text;

namespace Coordination.Client;

/// <summary>
/// Finds out why the client could not get a Kerberos ticket on Linux. <see cref="System.Net.Security.NegotiateAuthentication"/> reports a
/// wrong password and an unreachable KDC with the same status and no message, so this repeats the request through GSSAPI (RFC 2744).
/// </summary>
internal static unsafe partial class GssDiagnosis
{
    private const string Library = "libgssapi_krb5.so.2";
    private const uint ErrorBits = 0xFFFF0000;
    private const int Initiate = 1;
    private const int MajorCode = 1;
    private const int MinorCode = 2;

    // MIT Kerberos adds this offset to the error codes of RFC 4120.
    private const int KerberosErrorBase = -1765328384;

    // The RFC 4120 error codes that mean the credentials are rejected, in order: unknown client, revoked client, expired password, failed
    // preauthentication, and a reply that the password cannot decrypt.
    private static ReadOnlySpan<int> RejectedCredentials => [6, 18, 23, 24, 31];

    // The object identifiers 1.2.840.113554.1.2.2, 1.2.840.113554.1.2.1.1 and 1.2.840.113554.1.2.1.4.
    private static ReadOnlySpan<byte> KerberosMechanism => [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x12, 1, 2, 2];

    private static ReadOnlySpan<byte> UserNameType => [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x12, 1, 2, 1, 1];

    private static ReadOnlySpan<byte> ServiceNameType => [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x12, 1, 2, 1, 4];

    /// <summary>
    /// Requests the ticket again. Returns GSSAPI's error message and whether the failure is permanent, or null on success.
    /// </summary>
    public static (string Cause, bool IsPermanent)? Explain(SaslOptions options, string service, string host)
    {
        try
        {
            return RequestTicket(options, $"{service}@{host}");
        }
        catch (Exception e) when (e is DllNotFoundException or EntryPointNotFoundException)
        {
            return ($"{Library} is missing. Install MIT Kerberos, for example the libgssapi-krb5-2 package", true);
        }
    }

    private static (string Cause, bool IsPermanent)? RequestTicket(SaslOptions options, string target)
    {
        nint user = 0, server = 0, credential = 0, context = 0;
        GssBuffer token = default;
        fixed (byte* kerberos = KerberosMechanism)
        {
            var mechanism = new Oid((uint)KerberosMechanism.Length, (nint)kerberos);
            uint major = ImportName(target, ServiceNameType, out server, out uint minor);
            if (major == 0 && options.UserName is { } name && (major = ImportName(name, UserNameType, out user, out minor)) == 0)
            {
                byte[] password = Encoding.UTF8.GetBytes(options.Password!);
                var mechanisms = new GssBuffer(1, (nint)(&mechanism));
                fixed (byte* bytes = password)
                {
                    var secret = new GssBuffer((nuint)password.Length, (nint)bytes);
                    major = AcquireCredential(out minor, user, in secret, 0, in mechanisms, Initiate, out credential, 0, 0);
                }
            }

            if (major == 0)
                major = InitContext(out minor, credential, ref context, server, in mechanism, 0, 0, 0, 0, 0, out token, 0, 0);
            (string, bool)? result = (major & ErrorBits) == 0
                ? null
                : (minor == 0 ? Message(major, MajorCode) : Message(minor, MinorCode), RejectedCredentials.Contains((int)minor - KerberosErrorBase));

            _ = ReleaseBuffer(out _, ref token);
            _ = DeleteContext(out _, ref context, 0);
            _ = ReleaseCredential(out _, ref credential);
            _ = ReleaseName(out _, ref user);
            _ = ReleaseName(out _, ref server);
            return result;
        }
    }

    private static uint ImportName(string text, ReadOnlySpan<byte> type, out nint name, out uint minor)
    {
        byte[] utf8 = Encoding.UTF8.GetBytes(text);
        fixed (byte* bytes = utf8, oid = type)
            return ImportName(out minor, new GssBuffer((nuint)utf8.Length, (nint)bytes), new Oid((uint)type.Length, (nint)oid), out name);
    }

    private static string Message(uint code, int kind)
    {
        uint position = 0;
        if (DisplayStatus(out _, code, kind, 0, ref position, out GssBuffer text) != 0)
            return $"GSSAPI error 0x{code:x}";

        string message = Marshal.PtrToStringUTF8(text.Value, (int)text.Length);
        _ = ReleaseBuffer(out _, ref text);
        return message;
    }

    [LibraryImport(Library, EntryPoint = "gss_import_name")]
    private static partial uint ImportName(out uint minor, in GssBuffer text, in Oid type, out nint name);

    [LibraryImport(Library, EntryPoint = "gss_acquire_cred_with_password")]
    private static partial uint AcquireCredential(
        out uint minor, nint name, in GssBuffer password, uint lifetime, in GssBuffer mechanisms, int usage, out nint credential,
        nint actualMechanisms, nint actualLifetime);

    [LibraryImport(Library, EntryPoint = "gss_init_sec_context")]
    private static partial uint InitContext(
        out uint minor, nint credential, ref nint context, nint target, in Oid mechanism, uint flags, uint lifetime, nint bindings,
        nint input, nint actualMechanism, out GssBuffer output, nint actualFlags, nint actualLifetime);

    [LibraryImport(Library, EntryPoint = "gss_display_status")]
    private static partial uint DisplayStatus(out uint minor, uint code, int kind, nint mechanism, ref uint position, out GssBuffer text);

    [LibraryImport(Library, EntryPoint = "gss_release_buffer")]
    private static partial uint ReleaseBuffer(out uint minor, ref GssBuffer buffer);

    [LibraryImport(Library, EntryPoint = "gss_delete_sec_context")]
    private static partial uint DeleteContext(out uint minor, ref nint context, nint output);

    [LibraryImport(Library, EntryPoint = "gss_release_cred")]
    private static partial uint ReleaseCredential(out uint minor, ref nint credential);

    [LibraryImport(Library, EntryPoint = "gss_release_name")]
    private static partial uint ReleaseName(out uint minor, ref nint name);

    /// <summary><c>gss_buffer_desc</c>, which has the same layout as <c>gss_OID_set_desc</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct GssBuffer(nuint Length, nint Value);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Oid(uint Length, nint Elements);
}
