package seal

// CountSealedOld counts n messages as if k had encrypted them in version 0 or 1.
func (k *RingKey) CountSealedOld(n uint64) { k.sealedOld.Add(n) }
