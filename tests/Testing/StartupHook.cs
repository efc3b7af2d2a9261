using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;

/// <summary>Keeps a test process alive under Wine 8. Only <c>eng/test-wine.sh</c> loads this hook.</summary>
/// <remarks>
/// While Wine calls an exception handler, it keeps a frame in the thread's <c>ExceptionList</c>, which Windows does not use on x64. The
/// runtime's handler never returns, so the frame goes stale, and the thread's next native exception crashes or hangs the process. A skipped
/// or failed test is enough for that.
/// </remarks>
[SuppressMessage("Design", "MA0047:Declare types in namespaces", Justification = "The runtime requires this name, outside any namespace.")]
internal static partial class StartupHook
{
    private const uint CommitAndReserve = 0x3000;
    private const uint ExecuteReadWrite = 0x40;

    // Managed code cannot run while the runtime raises an exception, so the handler is x64 code.
    private static readonly byte[] ClearExceptionList =
    [
        0x48, 0x8B, 0x01, // mov rax, [rcx]: the exception record
        0x81, 0x38, 0x05, 0x00, 0x00, 0xC0, // cmp dword [rax], EXCEPTION_ACCESS_VIOLATION: Wine needs its frames for these
        0x74, 0x0D, // je: skip the next instruction
        0x65, 0x48, 0xC7, 0x04, 0x25, 0x00, 0x00, 0x00, 0x00, 0xFF, 0xFF, 0xFF, 0xFF, // mov qword gs:[0], -1: the empty list
        0x31, 0xC0, // xor eax, eax: EXCEPTION_CONTINUE_SEARCH
        0xC3, // ret
    ];

    public static void Initialize()
    {
        nint handler = VirtualAlloc(0, (nuint)ClearExceptionList.Length, CommitAndReserve, ExecuteReadWrite);
        Marshal.Copy(ClearExceptionList, 0, handler, ClearExceptionList.Length);
        if (AddVectoredExceptionHandler(first: 1, handler) == 0)
            throw new InvalidOperationException("Cannot add the exception handler for Wine.");
    }

    [LibraryImport("kernel32")]
    private static partial nint VirtualAlloc(nint address, nuint size, uint type, uint protection);

    [LibraryImport("kernel32")]
    private static partial nint AddVectoredExceptionHandler(uint first, nint handler);
}
